package fsm

import (
	"bytes"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"
)

// The tests in this file reach every field of a Machine by reflection, and damage it. A field that the lists below don't
// mention counts as stored, so a new one fails until it is hashed, or is listed and audited.

// derivedFields follow from the records, and so does everything in them. The audit must notice damage to them.
var derivedFields = strings.Fields(`
	fsm.Machine.timers fsm.Machine.tickets fsm.state.common fsm.state.cities fsm.cityState.sum fsm.cityState.head
	fsm.eventIndex.eventType fsm.eventIndex.byID fsm.eventIndex.listings fsm.eventIndex.counts fsm.eventTable.seed
	fsm.event.number fsm.event.tag fsm.position.start fsm.event.heldSeats fsm.event.outside fsm.event.quotas fsm.event.queues
	fsm.details.brief fsm.details.browsed fsm.details.searched
	fsm.eventSeating.hall fsm.plan.layout fsm.plan.empty
	fsm.customerTable.byID fsm.customerTable.seed fsm.customerTable.counts fsm.customer.number fsm.customer.tag
	fsm.contactTable.byID fsm.contactTable.accounts fsm.contactTable.seed fsm.outboxTable.byTopic fsm.outboxTable.counts
	fsm.orderTable.byID fsm.orderTable.seed fsm.order.number fsm.order.tag
	fsm.codeKey.block fsm.sessionTable.storedBytes fsm.batch.digest fsm.revocations.newest btree.mapPair.key
	fsm.keyTable.count fsm.keyTable.bytes fsm.keyTable.byOwner fsm.keyTable.heaps fsm.keyTable.seed
	fsm.keyQueue.tag fsm.keyQueue.number fsm.keyQueue.ranks
	fsm.keyList.count fsm.keyList.bytes fsm.keyList.since fsm.keyList.index fsm.keyChunk.offset
	packed.node.count packed.branch.bounds packed.Table.count packed.Table.free packed.chunk.present packed.chunk.full`)

// uncheckedFields are neither stored nor derived. Each key is the reason why its fields need no check.
var uncheckedFields = map[string]string{
	"they belong to one entry": `fsm.Machine.executing fsm.Machine.refusal fsm.Machine.oversold fsm.Machine.pending
		fsm.Machine.request fsm.Machine.idle fsm.Machine.timedWork fsm.Machine.timedFacts fsm.Machine.buffers fsm.cityState.changed
		fsm.Machine.discardsContact`,
	"they belong to the process": `fsm.Machine.limits fsm.Machine.failure fsm.Machine.trace fsm.Machine.traceWork fsm.Machine.pace
		fsm.Machine.halfway fsm.Machine.isSalvaged fsm.Machine.planChanges fsm.keyTable.decodedUntil`,
	"they only decide when memory is copied": `fsm.Machine.generation fsm.Machine.pictures fsm.cityState.generation
		fsm.eventIndex.generation fsm.event.generation fsm.customer.generation fsm.eventSeating.ownsHall
		fsm.keyTable.generation fsm.keyTable.audited fsm.keyQueue.generation fsm.keyChunk.dropped
		packed.node.shared packed.Index.shared packed.part.shared packed.Table.shared packed.chunk.shared packed.chunk.sharedPages
		packed.Sparse.generation packed.run.generation`,
	"the state has no addresses of members, and nothing reads them": `cluster.Member.Address`,
	"each audit resets them":                              `packed.Sparse.recent packed.Sparse.recentKey`,
	"it is always nil, because drawnPlan has the drawing": `dems.Plan.Drawing`,
}

func TestDigestCoversEveryStoredField(t *testing.T) {
	m := fullScenario(t).machine
	digest, stored := m.Digest(), snapshotBytes(t, m.Snapshot())
	isNoticed := func() bool {
		if m.Recompute() != digest {
			return true
		}
		// Some values have no meaning, such as the number in a custom ID. They are not stored, so the audit must find them.
		return bytes.Equal(snapshotBytes(t, m.Snapshot()), stored) && auditOf(m) != nil
	}
	for _, field := range unnoticedDamage(t, m, storedValues, isNoticed) {
		t.Errorf("%s can change without changing the digest: hash it, or add it to derivedFields", field)
	}
}

func TestAuditCoversEveryDerivedField(t *testing.T) {
	m := fullScenario(t).machine
	isNoticed := func() bool { return m.Recompute() != m.Digest() || auditOf(m) != nil }
	for _, field := range unnoticedDamage(t, m, derivedValues, isNoticed) {
		t.Errorf("%s can change without failing the audit: check it in audit.go", field)
	}
}

// The values for the parameter derived of unnoticedDamage.
const derivedValues, storedValues = true, false

// unnoticedDamage damages each derived or each stored value in m in turn, and returns the paths of those for which isNoticed
// reports false. It fails if m has no value for some field.
func unnoticedDamage(t *testing.T, m *Machine, derived bool, isNoticed func() bool) []string {
	d := &damager{
		wantsDerived: derived, isNoticed: isNoticed,
		visited: map[any]bool{}, hasValue: map[string]bool{}, tries: map[string]int{}, unnoticed: map[string]bool{},
	}
	d.walk(reflect.ValueOf(m).Elem(), "Machine", false)

	if isNoticed() {
		t.Fatal("the machine counts as damaged after all damage was undone")
	}
	for field, hasValue := range d.hasValue {
		if !hasValue {
			t.Errorf("%s is empty everywhere, so it cannot be damaged: fill it in fullScenario", field)
		}
	}
	for _, field := range derivedFields {
		if !d.hasValue[field] {
			t.Errorf("derivedFields has %s, which was not found", field)
		}
	}
	return slices.Sorted(maps.Keys(d.unnoticed))
}

// triesPerPath limits how many elements of a list are damaged.
const triesPerPath = 16

type damager struct {
	wantsDerived bool
	isNoticed    func() bool

	visited   map[any]bool    // pointers
	hasValue  map[string]bool // by field
	tries     map[string]int  // by path
	unnoticed map[string]bool // by path
}

// walk damages every value in v, which is reached by the path at.
func (d *damager) walk(v reflect.Value, at string, isDerived bool) {
	v = reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem() // makes an unexported field settable
	if b, isBatch := v.Addr().Interface().(*batch); isBatch && b.number == 0 {
		return // an unused slot, which nothing reads
	}
	if strings.HasPrefix(v.Type().Name(), "sortedSet[") {
		v = v.Elem() // the pointer to its B-tree
	}

	switch {
	case v.Kind() == reflect.Pointer:
		if !v.IsNil() && !d.visited[v.Interface()] {
			d.visited[v.Interface()] = true
			d.walk(v.Elem(), at, isDerived)
		}
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		for i := range v.Len() {
			d.walk(v.Index(i), at, isDerived)
		}
	case v.Kind() == reflect.Map:
		d.walkMap(v, at, isDerived)
	case v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]():
		d.walkFields(v, at, isDerived)
	case isDerived == d.wantsDerived && d.tries[at] < triesPerPath:
		d.tries[at]++
		d.try(v, at)
	}
}

// walkMap damages a copy of each element, and stores it before each check, because a map's elements have no address.
func (d *damager) walkMap(v reflect.Value, at string, isDerived bool) {
	for _, key := range v.MapKeys() {
		element := reflect.New(v.Type().Elem()).Elem()
		element.Set(v.MapIndex(key))

		storing := *d
		storing.isNoticed = func() bool {
			v.SetMapIndex(key, element)
			return d.isNoticed()
		}
		storing.walk(element, at, isDerived)
		v.SetMapIndex(key, element)
	}
}

func (d *damager) walkFields(v reflect.Value, at string, isDerived bool) {
	typeName, _, _ := strings.Cut(v.Type().Name(), "[")
	packageName := path.Base(v.Type().PkgPath())
	for i := range v.NumField() {
		name, value := v.Type().Field(i).Name, v.Field(i)
		field := packageName + "." + typeName + "." + name
		isBTreeInternal := packageName == "btree" && !slices.Contains([]string{"root", "items", "key", "value"}, name)
		if isBTreeInternal || isUnchecked(field) {
			continue
		}

		d.hasValue[field] = d.hasValue[field] || !isEmpty(value)
		d.walk(value, at+"."+name, isDerived || slices.Contains(derivedFields, field))
	}
}

func isUnchecked(field string) bool {
	for _, fields := range uncheckedFields {
		if slices.Contains(strings.Fields(fields), field) {
			return true
		}
	}
	return false
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return v.IsNil()
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	}
	return false
}

// try damages v, checks that this is noticed, and undoes it.
func (d *damager) try(v reflect.Value, at string) {
	defer v.Set(reflect.ValueOf(v.Interface()))
	damageValue(v)

	defer func() { _ = recover() }() // a node counts a panic as a failed audit
	if !d.isNoticed() {
		d.unnoticed[at] = true
	}
}

func damageValue(v reflect.Value) {
	switch {
	case v.CanInt():
		v.SetInt(v.Int() ^ 1)
	case v.Kind() == reflect.Uint16: // it may be the end of a seat key, whose lowest bits only keep the keys distinct
		v.SetUint(v.Uint() ^ 1<<seatBits)
	case v.CanUint():
		v.SetUint(v.Uint() ^ 1)
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(testTime.Add(12345 * time.Second))) // any time that the state doesn't have
	case v.Type().String() == "cipher.Block":
		v.Set(reflect.ValueOf(newCodeKey(1, [16]byte{99}).block)) // a cipher with another secret
	default:
		panic("damageValue does not know the type " + v.Type().String())
	}
}
