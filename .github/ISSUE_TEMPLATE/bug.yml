name: Bug report
description: chartmesh does something other than what its manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        Do not report a vulnerability here, because issues are public. SECURITY.md says how to report
        one in private. Remove secrets and personal data from everything that you paste.
  - type: textarea
    id: behaviour
    attributes:
      label: What happened, and what did you expect?
      description: Say so if data was lost, or if a step ran more often than it should.
    validations:
      required: true
  - type: textarea
    id: reproduction
    attributes:
      label: How can it be reproduced?
      description: A short program helps most, for example a test that uses `chartmesh/testing`.
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The versions of chartmesh on all nodes, of Node.js, of XState and of the database.
    validations:
      required: true
  - type: textarea
    id: output
    attributes:
      label: Errors, warnings, and the output of `chartmesh doctor`
      render: text
