name: Unclear or wrong documentation
description: A page, a comment or an error message is hard to understand, or is not true.
labels: [documentation]
body:
  - type: input
    id: place
    attributes:
      label: Where is it?
      description: The page and its heading, the name of the export, or the code of the error.
    validations:
      required: true
  - type: textarea
    id: problem
    attributes:
      label: What does it say, and what did you need to know?
    validations:
      required: true
