package spec

import (
	"reflect"
	"unsafe"
)

// clone returns a deep copy of a part of a shard's state. It uses reflection, so that a new field cannot be forgotten. The copy shares the
// cluster and the values of other packages, such as requests, which never change.
func clone[T any](original *T) *T {
	copies{}.detach(reflect.ValueOf(&original).Elem())
	return original
}

// copies maps the pointers that clone has visited to their copies.
type copies map[any]reflect.Value

var clusterType = reflect.TypeFor[cluster]()

// detach replaces everything that an addressable value refers to with a copy.
func (c copies) detach(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			c.detach(v.Field(i))
		}
	case reflect.Pointer, reflect.Slice, reflect.Map:
		if !v.IsNil() {
			v = reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem() // reflect cannot set an unexported field otherwise
			v.Set(c.of(v))
		}
	}
}

// of copies a pointer, slice or map.
func (c copies) of(v reflect.Value) reflect.Value {
	switch elem := v.Type().Elem(); {
	case v.Kind() == reflect.Slice:
		list := reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v)
		for i := range list.Len() {
			c.detach(list.Index(i))
		}
		return list
	case v.Kind() == reflect.Map:
		table := reflect.MakeMapWithSize(v.Type(), v.Len())
		each := reflect.New(elem).Elem()
		for key, value := range v.Seq2() {
			each.Set(value)
			c.detach(each)
			table.SetMapIndex(key, each)
		}
		return table
	case elem == clusterType || elem.PkgPath() != clusterType.PkgPath():
		return v
	case !c[v.Interface()].IsValid():
		target := reflect.New(elem)
		c[v.Interface()] = target
		target.Elem().Set(v.Elem())
		c.detach(target.Elem())
	}
	return c[v.Interface()]
}
