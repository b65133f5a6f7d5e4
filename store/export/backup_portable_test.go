package export

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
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

// laterFields names the fields in v that are set, and were added after protocol level 12.
func laterFields(v reflect.Value) (names []string) {
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if level, _ := strconv.Atoi(field.Tag.Get("level")); level > 12 && !value.IsZero() { // no tag gives 0
				names = append(names, field.Name)
			}
			names = append(names, laterFields(value)...)
		}
	case reflect.Pointer:
		return laterFields(v.Elem())
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			names = append(names, laterFields(element)...)
		}
	}
	return names
}

func TestWriter_OnlyLevel12Fields(t *testing.T) {
	wantLevel12[model.Upgrade](t, History)
	wantLevel12[model.MigrationRecord](t, Migrations)
	wantLevel12[[]model.OwedMigration](t, Migrations)
	wantLevel12[model.Withheld](t, Withheld)
	wantLevel12[Setting](t, Settings)
	wantLevel12[evidence.Record](t, Evidence)
	wantLevel12[model.User](t, Users)
}

func wantLevel12[T any](t *testing.T, kind string) {
	t.Helper()
	lines := bytes.Split(write(t, record(t, kind, filled[T]())), []byte("\n"))
	var written struct{ Value T }
	if err := json.Unmarshal(lines[1], &written); err != nil {
		t.Fatal(err)
	}
	if names := laterFields(reflect.ValueOf(written.Value)); len(names) > 0 {
		t.Errorf("the CLI of release 1.7 refuses a backup with these fields of %T: %v", written.Value, names)
	}
}

// testdata/level3.backup has every field that commit 87bf390 wrote.
func TestRead_Level3(t *testing.T) {
	old, err := os.ReadFile("testdata/level3.backup")
	if err != nil {
		t.Fatal(err)
	}
	if found, err := ReadBackup(bytes.NewReader(old), nil); err != nil || found.Records != 3 {
		t.Errorf("got %+v, %v", found, err)
	}
}

func TestRead_WrappedRecord(t *testing.T) {
	want := record(t, Withheld, model.Withheld{PackageVersion: model.PackageVersion{Package: "x"}})
	wrapped := record(t, History, wrapper{[]string{string(want.Value)}})
	wrapped.Key = []byte("host-blocklist/x")
	var got Record
	_, err := ReadBackup(bytes.NewReader(write(t, wrapped)), func(_ model.BackupHeader, r Record) error { got = r; return nil })
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

func TestRead_RestoresHistoryByteForByte(t *testing.T) {
	for name, u := range map[string]model.Upgrade{
		"every field":      filled[model.Upgrade](),
		"level 12":         atLevel12(filled[model.Upgrade]()),
		"nil transcript":   {StartedBy: "admin"},
		"empty transcript": {StartedBy: "admin", Transcript: []string{}},
		"large number":     {StartedBy: "admin", Soaked: 1<<62 + 1},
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
			if name == "level 12" && strings.Contains(string(file), newerFields) {
				t.Errorf("a record without newer fields was changed: %s", file)
			}
		})
	}
}
