package profile

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"sync"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Records are what the cluster has agreed on, as this member has it.
type Records interface {
	View(read func(*fsm.View) error) error
}

// Config is what the routes ask of others.
type Config struct {
	Records Records
	// Write commits a command in the name of who sent r.
	Write func(r *http.Request, op fsm.Op, body any) error
	// Opened returns why a command cannot be proposed yet.
	Opened func(op fsm.Op) error

	// The tracking profile is no record: it shows the upgrade.
	Tracking     func() (model.Profile, error)
	TrackingPage func() (rest.Page, error)
}

// Routes are for profiles and their params.
type Routes struct {
	Config
	growth *growth
}

// New makes the routes.
func New(c Config) Routes { return Routes{Config: c, growth: newGrowth(c.Records)} }

// Profile is one profile by name: the tracking profile is rendered from the
// upgrade, the others are records.
func (a *Routes) Profile(name string) (p model.Profile, err error) {
	if name == model.TrackingProfile {
		return a.Tracking()
	}
	err = a.Records.View(func(v *fsm.View) error {
		p, err = v.Profile(name)
		return err
	})
	p.Fill()
	return p, aboutProfile(name, err)
}

// aboutProfile says in Digital Rebar's words what a record's answer means.
func aboutProfile(name string, err error) error {
	switch {
	case errors.Is(err, fsm.ErrNotFound):
		return model.Problemf(model.NotFound, "Not Found").About("profiles", name)
	case errors.Is(err, fsm.ErrExists):
		return model.Problemf(model.Conflict, "already exists").About("profiles", name)
	}
	return err
}

// writable refuses what would change the tracking profile.
func writable(name string) error {
	if name == model.TrackingProfile {
		return model.Problemf(model.Forbidden, "it shows the system upgrade and is read-only: stage, run and unstage under /api/v3/system/upgrade").About("profiles", name)
	}
	return nil
}

func (a *Routes) Get(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	if name == model.TrackingProfile {
		p, err := a.TrackingPage()
		return http.StatusOK, p, err
	}
	p, err := a.Profile(name)
	if err != nil {
		return 0, nil, err
	}
	body, err := rest.Tagged(p)
	return http.StatusOK, body, err
}

// profileName is what Digital Rebar takes for a name: it begins with a letter.
var profileName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\pL([- _.]|\pN|\pL)+$`)
})

// readProfile reads a profile and gives it the fields that the server owns.
func readProfile(r *http.Request) (p model.Profile, err error) {
	var body json.RawMessage
	if err := rest.ReadLoose(r, &body); err != nil {
		return p, err
	}
	var fields map[string]json.RawMessage
	if err := cmp.Or(strictjson.DecodeLoose(body, &p), json.Unmarshal(body, &fields)); err != nil {
		return p, model.Problemf(model.Malformed, "read the body as JSON: %v", err)
	}
	if err := checkSpelling(fields); err != nil {
		return p, err
	}
	p.ReadOnly, p.Errors = false, nil
	p.Fill()
	return p, nil
}

func (a *Routes) Create(_ http.Header, r *http.Request) (int, any, error) {
	p, err := readProfile(r)
	if err != nil {
		return 0, nil, err
	}
	if err := writable(p.Name); err != nil {
		return 0, nil, err
	}
	if !profileName().MatchString(p.Name) {
		return 0, nil, model.Problemf(model.Refused, "Name %q: it must begin with a letter, followed by letters, digits, - _ . or blanks, and have two characters at least", p.Name).About("profiles", p.Name)
	}
	err = a.replace(p, func() error { return a.Write(r, fsm.OpProfileCreate, fsm.ProfileCreate{Profile: p}) })
	return http.StatusCreated, p, aboutProfile(p.Name, err)
}

func (a *Routes) Put(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	if err := writable(name); err != nil {
		return 0, nil, err
	}
	p, err := readProfile(r)
	if err != nil {
		return 0, nil, err
	}
	if p.Name == "" {
		p.Name = name
	}
	if p.Name != name {
		return 0, nil, model.Problemf(model.Refused, "Name %q: a profile cannot be renamed", p.Name).About("profiles", name)
	}
	err = a.replace(p, func() error { return a.Write(r, fsm.OpProfilePut, fsm.ProfilePut{Profile: p}) })
	return http.StatusOK, p, aboutProfile(name, err)
}

// replace commits what makes a profile p, if that is not too large.
func (a *Routes) replace(p model.Profile, commit func() error) error {
	return a.growth.write(map[string]become{p.Name: replaced(func(is *model.Profile) { *is = p })}, commit)
}

// Delete answers the profile as it was.
func (a *Routes) Delete(_ http.Header, r *http.Request) (int, any, error) {
	name := rest.Name(r)
	if err := writable(name); err != nil {
		return 0, nil, err
	}
	p, err := a.Profile(name)
	if err != nil && model.KindOf(err) != model.NotFound {
		return 0, nil, err
	}
	// What this member does not see may have been created a moment ago elsewhere.
	p.Name = name
	err = a.Write(r, fsm.OpProfileDelete, fsm.ProfileDelete{Name: name})
	return http.StatusOK, p, aboutProfile(name, err)
}
