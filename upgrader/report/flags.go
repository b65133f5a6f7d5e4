package report

import (
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
)

// flagsOf returns the options of a run that differ from their defaults, as sorted flags of the CLI. It omits those of
// selectionOf, and the soak, which the completion erases.
func flagsOf(o model.Options, members map[string]model.Member) []string {
	if o.Deadline == 0 { // the run is only staged
		return nil
	}
	o.Soak = 0
	o.Exclude = optionsOf(o, members).Exclude
	values := option.Of(&o)
	values["probation"] = []string{o.Probation.String()} // here 0 is a value
	spec.RespellOptions(values, timetext.InHours)
	for _, opt := range option.Table {
		if opt.Group == option.Selecting || values.Text(opt.Name) == timetext.Span(opt.Default) {
			delete(values, opt.Name)
		}
	}
	return spec.OptionFlags(values)
}
