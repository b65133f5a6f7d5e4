# actionlint does not know this label of GitHub's runners yet.
self-hosted-runner:
  labels: [ubuntu-26.04]
