package host

import (
	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
)

// EnvWarnings returns warnings about the service's env file.
func (p Plan) EnvWarnings() []string { return shell.EnvWarnings(p.service.envFile()) }

// addEnv adds the warnings about the service's env file to the inspection before an upgrade.
func (s service) addEnv(in *Inspection) {
	for _, warning := range shell.EnvWarnings(s.envFile()) {
		in.add(pass.FindingEnv, model.Advice, warning, "")
	}
}
