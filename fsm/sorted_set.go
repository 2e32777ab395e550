package fsm

import "github.com/tidwall/btree"

// sortedSet is a B-tree. It is an interface only to shorten builds: each package that uses Machine recompiles the
// methods of every generic type that is reachable from its fields.
type sortedSet[T any] interface {
	Set(item T) (replaced T, found bool)
	Delete(item T) (deleted T, found bool)
	Get(key T) (item T, found bool)
	Min() (item T, found bool)
	Items() []T
	Len() int
}

func newSortedSet[T any](less func(a, b T) bool) sortedSet[T] {
	return btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})
}

// treeOf returns the tree itself, to copy it or to iterate over it. A callback that was passed through the interface
// would be allocated on the heap.
func treeOf[T any](set sortedSet[T]) *btree.BTreeG[T] { return set.(*btree.BTreeG[T]) }
