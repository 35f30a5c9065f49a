name: Feature request
description: You want to do something that chartmesh makes hard or impossible.
labels: [enhancement]
body:
  - type: textarea
    id: task
    attributes:
      label: What are you trying to do?
      description: Describe the task, because there may be several ways to support it.
    validations:
      required: true
  - type: textarea
    id: attempts
    attributes:
      label: What have you tried, and why is it not enough?
  - type: textarea
    id: proposal
    attributes:
      label: What would you like to write instead?
