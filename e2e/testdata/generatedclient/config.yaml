package: main
generate: {models: true, client: true}
output-options:
  resolve-type-name-collisions: true
  include-operation-ids: [checkUpgrade, completeUpgrade, getUpgradeStatus, stageUpgrade, startUpgrade]
