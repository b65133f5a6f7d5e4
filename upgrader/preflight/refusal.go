package preflight

import "github.com/theseusd/theseus/model"

// Hard returns a finding that refuses a start and cannot be ignored.
func Hard(name, what, remedy string) model.Finding {
	return model.Finding{Name: name, Severity: model.Hard, What: what, Remedy: remedy}
}

// Refuse returns an error if any of the findings refuses a start.
func Refuse(found []model.Finding) error {
	kind := model.Refused
	for _, f := range found {
		switch {
		case !f.Refuses():
		case f.Name == Staged:
			return model.Problemf(model.NotFound, "%s: %s", f.What, f.Remedy).About("profiles", model.TrackingProfile)
		case f.Name != Options:
			kind = model.Conflict
		}
	}
	if messages := Refusals(found); len(messages) > 0 {
		return &model.Problem{Kind: kind, Messages: messages}
	}
	return nil
}

// Refusals returns the messages of the findings that refuse a start.
func Refusals(found []model.Finding) (messages []string) {
	for _, f := range found {
		if f.Refuses() {
			messages = append(messages, f.String())
		}
	}
	return messages
}
