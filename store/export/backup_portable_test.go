package export

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"strconv"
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

// laterFields names the fields in v that are set, and were added after protocol level 13.
func laterFields(v reflect.Value) (names []string) {
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if level, _ := strconv.Atoi(field.Tag.Get("level")); level > 13 && !value.IsZero() { // no tag gives 0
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

// The CLI of the release before verifies the backups that it downloads, and rejects unknown fields.
func TestWriter_OnlyLevel13Fields(t *testing.T) {
	wantLevel13[model.Upgrade](t, History)
	wantLevel13[model.MigrationRecord](t, Migrations)
	wantLevel13[[]model.OwedMigration](t, Migrations)
	wantLevel13[model.Withheld](t, Withheld)
	wantLevel13[Setting](t, Settings)
	wantLevel13[evidence.Record](t, Evidence)
	wantLevel13[model.User](t, Users)
}

func wantLevel13[T any](t *testing.T, kind string) {
	t.Helper()
	lines := bytes.Split(write(t, record(t, kind, filled[T]())), []byte("\n"))
	var written struct{ Value T }
	if err := json.Unmarshal(lines[1], &written); err != nil {
		t.Fatal(err)
	}
	if names := laterFields(reflect.ValueOf(written.Value)); len(names) > 0 {
		t.Errorf("the CLI of release 1.8 refuses a backup with these fields of %T: %v", written.Value, names)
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
	folded := func(fields string, lines ...string) model.Upgrade {
		return model.Upgrade{Transcript: append(lines, newerFields+fields)}
	}
	whole, unknown := filled[model.Upgrade](), folded(`{"asked":"admin","unknown":1}`)
	for name, c := range map[string]struct{ stored, want model.Upgrade }{
		"every field":        {whole, whole},
		"every field folded": {folded(string(record(t, History, whole).Value)), whole},
		"some lines":         {folded(`{"started-by":"admin"}`, "a", "b"), model.Upgrade{StartedBy: "admin", Transcript: []string{"a", "b"}}},
		"nil transcript":     {folded(`{"started-by":"admin","transcript":null}`), model.Upgrade{StartedBy: "admin"}},
		"empty transcript":   {folded(`{"started-by":"admin"}`), model.Upgrade{StartedBy: "admin", Transcript: []string{}}},
		"large number":       {folded(`{"soaked":4611686018427387905,"transcript":null}`), model.Upgrade{Soaked: 1<<62 + 1}},
		"later release":      {unknown, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			file, want := write(t, record(t, History, c.stored)), record(t, History, c.want)
			var got Record
			if _, err := ReadBackup(bytes.NewReader(file), func(_ model.BackupHeader, r Record) error { got = r; return nil }); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(got.Value, want.Value) {
				t.Errorf("got  %s\nwant %s", got.Value, want.Value)
			}
		})
	}
}
