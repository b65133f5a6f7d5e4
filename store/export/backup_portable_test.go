package export

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
)

// fill sets every field of v recursively, so that none is omitted from its JSON.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		fill(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("x"), element)
	case reflect.String, reflect.Interface:
		v.Set(reflect.ValueOf("x").Convert(v.Type()))
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

func filled[T any]() (v T) {
	fill(reflect.ValueOf(&v).Elem())
	return v
}

func record[T any](t *testing.T, bucket string, value T) Record {
	t.Helper()
	raw, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return Record{Bucket: bucket, Key: []byte("x"), Value: raw}
}

func write(t *testing.T, records ...Record) []byte {
	t.Helper()
	var file bytes.Buffer
	w := NewBackupWriter(&file, filled[model.BackupHeader]())
	for _, r := range records {
		if err := w.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// shape returns the JSON of each line with every string, number and list reduced to one form.
func shape(t *testing.T, file []byte) (lines []any) {
	t.Helper()
	var reduce func(v any) any
	reduce = func(v any) any {
		switch v := v.(type) {
		case map[string]any:
			for name := range v {
				v[name] = reduce(v[name])
			}
			return v
		case []any:
			return reduce(v[0])
		}
		return reflect.TypeOf(v).String()
	}
	for line := range bytes.Lines(file) {
		var v any
		if err := json.Unmarshal(line, &v); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, reduce(v))
	}
	return lines
}

// testdata/level3.backup holds the same records as written by commit 87bf390, so it has every field that the
// oldest reader knows.
func TestWriter_OnlyLevel3Fields(t *testing.T) {
	old, err := os.ReadFile("testdata/level3.backup")
	if err != nil {
		t.Fatal(err)
	}
	file := write(t, record(t, History, filled[model.Upgrade]()), record(t, Profiles, filled[model.Profile]()), record(t, Users, filled[model.User]()))
	if diff := cmp.Diff(shape(t, old), shape(t, file)); diff != "" {
		t.Errorf("released readers refuse this backup; a new field of an upgrade belongs in atLevel3 (-87bf390 +now):\n%s", diff)
	}
}

func TestRead_RestoresHistoryByteForByte(t *testing.T) {
	for name, u := range map[string]model.Upgrade{
		"every field":      filled[model.Upgrade](),
		"level 3":          atLevel3(filled[model.Upgrade]()),
		"nil transcript":   {Asked: "admin"},
		"empty transcript": {Asked: "admin", Transcript: []string{}},
		"large number":     {Soaked: 1<<62 + 1},
		"later release":    {Transcript: []string{newerFields + `{"asked":"admin","unknown":1}`}},
	} {
		t.Run(name, func(t *testing.T) {
			want := record(t, History, u)
			file := write(t, want)
			var got Record
			if _, err := ReadBackup(bytes.NewReader(file), func(_ model.BackupHeader, r Record) error { got = r; return nil }); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(got.Value, want.Value) {
				t.Errorf("got  %s\nwant %s", got.Value, want.Value)
			}
			if name == "level 3" && strings.Contains(string(file), newerFields) {
				t.Errorf("a record without newer fields was changed: %s", file)
			}
		})
	}
}
