package fsm

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

// BenchmarkGate measures a client's write, and two commands with many fields. Below this build's level, the gate
// has to search those two for later fields.
func BenchmarkGate(b *testing.B) {
	instance := model.Instance{Service: "db", Version: "1.0.0", Commands: []string{"drain", "health"}}
	work := model.HostWork{Stage: model.HostInstalling}
	for i := range 100 {
		work.Packages = append(work.Packages, model.PackageChange{Name: fmt.Sprint("lib", i), From: "1-1", To: "1-2"})
	}
	table := NewTable()
	for name, c := range map[string]Command{
		"write":  New(OpParamSet, ParamSet{Profile: "web", Key: "port", Value: 8080}).GivenBy(somebody(), Level),
		"report": New(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Services: []model.Instance{instance}}}),
		"work":   New(OpHostWork, HostWork{Work: work}),
	} {
		data := c.Encode()
		for levelName, level := range map[string]int{"own": Level, "8": 8} {
			b.Run(name+"/level="+levelName, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if err := table.Gate(data, model.Cluster{Version: "1.0.0", Level: level}); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
