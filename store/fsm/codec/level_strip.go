package codec

import "reflect"

// StripLater returns v with zero values in the fields above level. It copies each pointer's target, slice and map on
// the way to such a field, so the original does not change.
func StripLater[T any](v T, level int) T {
	strip(reflect.ValueOf(&v).Elem(), level)
	return v
}

// strip changes v, which must be settable, but nothing that v refers to.
func strip(v reflect.Value, level int) {
	p := levelPlanOf(v.Type())
	if p.highest <= level || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(stripped(v.Elem(), level).Addr())
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			strip(v.Index(i), level)
		}
	case reflect.Map:
		copied := reflect.MakeMapWithSize(v.Type(), v.Len())
		for key, value := range v.Seq2() {
			copied.SetMapIndex(key, stripped(value, level))
		}
		v.Set(copied)
	case reflect.Struct:
		for _, f := range p.fields {
			own := v.Field(f.index)
			if f.level > level && !f.promoted {
				own.SetZero()
			} else {
				strip(own, level)
			}
		}
	}
}

// stripped returns an addressable copy of v without the fields above level.
func stripped(v reflect.Value, level int) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	strip(copied, level)
	return copied
}
