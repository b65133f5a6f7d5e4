package option

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// Values holds the options that are set, by name. A List has any number of texts, and every other option has one.
//
// Four released structs hold options: client.RunOptions, control.StartBody, model.PatchOptions and model.Options. Each has
// the older options in fields of the same name, and the others in the map More.
type Values map[string][]string

// Text returns an option's value, or "" if it is not set. It joins a list by commas.
func (v Values) Text(name string) string { return strings.Join(v[name], ",") }

// Of returns the options that are set in holder, which points to one of the four structs.
func Of(holder any) Values {
	values := Values{}
	for _, o := range Table {
		field := o.fieldIn(holder)
		if !field.IsValid() || field.IsZero() {
			continue
		}
		switch value := reflect.Indirect(field).Interface().(type) {
		case []string:
			values[o.Name] = value
		case time.Time:
			values[o.Name] = []string{value.Format(time.RFC3339)}
		case json.RawMessage: // a number, or a string
			if string(value) != "null" {
				values[o.Name] = []string{strings.Trim(string(value), `"`)}
			}
		default:
			values[o.Name] = []string{fmt.Sprint(value)}
		}
	}
	for name, text := range *moreOf(holder) {
		values[name] = []string{text}
		if Named(name).Type == List {
			values[name] = strings.Split(text, ",")
		}
	}
	return values
}

// Fill stores checked values in holder. It skips the options for which that struct has no place.
func (v Values) Fill(holder any) {
	for _, o := range Table {
		list, isSet := v[o.Name]
		if !isSet {
			continue
		}
		text := v.Text(o.Name)
		if more := moreOf(holder); o.inMore(holder) && text != "" {
			if *more == nil {
				*more = map[string]string{}
			}
			(*more)[o.Name] = text
		}
		field := o.fieldIn(holder)
		if !field.IsValid() {
			continue
		}
		duration, _ := time.ParseDuration(text) // only used for a Duration
		switch into := field.Addr().Interface().(type) {
		case *[]string:
			*into = list
		case *string:
			*into = text
		case *bool:
			*into = text != ""
		case *time.Duration:
			*into = duration
		case **time.Duration:
			*into = &duration
		case *int, *int64:
			number, _ := strconv.ParseInt(text, 10, 64)
			field.SetInt(number)
		}
	}
}

func (o Option) inMore(holder any) bool {
	if _, isRecord := holder.(*model.Options); isRecord {
		return o.RecordedInMore()
	}
	return o.SentInMore()
}

// fieldIn returns the option's own field in holder, which is not valid if there is none.
func (o Option) fieldIn(holder any) reflect.Value {
	if o.inMore(holder) {
		return reflect.Value{}
	}
	return reflect.ValueOf(holder).Elem().FieldByName(strings.ToUpper(o.Name[:1]) + o.Name[1:])
}

func moreOf(holder any) *map[string]string {
	return reflect.ValueOf(holder).Elem().FieldByName("More").Addr().Interface().(*map[string]string)
}
