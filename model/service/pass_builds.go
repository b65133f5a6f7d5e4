package service

import (
	"reflect"
	"slices"

	"github.com/theseusd/theseus/model"
)

// WithoutDebs returns builds without their Debian versions, as records below protocol level 8 hold them.
func WithoutDebs(builds []model.ServiceBuild) []model.ServiceBuild {
	builds = slices.Clone(builds)
	for i := range builds {
		builds[i].DebVersion = ""
	}
	return builds
}

// SameBuilds reports whether a record, made at any protocol level, has the builds of a package.
func SameBuilds(recorded, packaged []model.ServiceBuild) bool {
	return reflect.DeepEqual(recorded, packaged) || reflect.DeepEqual(recorded, WithoutDebs(packaged))
}
