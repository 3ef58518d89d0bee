package lists

// Heap is a heap.Interface of things that know their order.
type Heap[T interface{ Before(T) bool }] []T

func (h Heap[T]) Len() int           { return len(h) }
func (h Heap[T]) Less(i, j int) bool { return h[i].Before(h[j]) }
func (h Heap[T]) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }

// Push is for package heap.
func (h *Heap[T]) Push(x any) { *h = append(*h, x.(T)) }

// Pop is for package heap.
func (h *Heap[T]) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
