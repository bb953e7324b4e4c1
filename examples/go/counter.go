// SPDX-License-Identifier: MIT
// A replicated counter in Go, with cgo. It adds each number on standard input, and prints the sum.
//
//	go build counter.go
//	./counter n1 n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003
package main

/*
#cgo pkg-config: decree
#include <stdlib.h>
#include <decree/node.h>

extern void *counterApply(void *context, decree_slot slot, uint8_t *data, uint32_t size);
extern uint64_t counterDigest(void *context);
extern void counterTake(void *argument, void *result);
*/
import "C"

import (
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"unsafe"
)

// The state. Only the node's loop thread touches it, in the three functions below.
var sum int64

//export counterApply
func counterApply(context unsafe.Pointer, slot C.decree_slot, data *C.uint8_t, size C.uint32_t) unsafe.Pointer {
	if size == 8 {
		sum += int64(binary.LittleEndian.Uint64(unsafe.Slice((*byte)(data), size)))
	}
	return nil
}

// With a digest, the node checks each replay, and compares its state with its peers.
//
//export counterDigest
func counterDigest(context unsafe.Pointer) C.uint64_t {
	return C.uint64_t(2*sum + 1)
}

// The node calls this directly after it has applied the caller's command, while the caller waits.
//
//export counterTake
func counterTake(argument, result unsafe.Pointer) {
	*(*int64)(argument) = sum
}

func open(name, cluster string) *C.struct_decree_node {
	var options C.struct_decree_node_options // zero selects each default
	var node *C.struct_decree_node
	var why *C.char

	options.name, options.cluster, options.data_dir = C.CString(name), C.CString(cluster), C.CString("counter-"+name)
	options.machine.apply = (*[0]byte)(C.counterApply)
	options.machine.digest = (*[0]byte)(C.counterDigest)
	if C.decree_node_open(&node, &options, &why) != 0 {
		log.Fatal(C.GoString(why))
	}
	for _, text := range []*C.char{options.name, options.cluster, options.data_dir} {
		C.free(unsafe.Pointer(text)) // the node has copied it
	}
	return node
}

func add(node *C.struct_decree_node, amount int64) (after int64, err error) {
	command := binary.LittleEndian.AppendUint64(nil, uint64(amount))
	code := C.decree_node_propose_wait(node, unsafe.Pointer(&command[0]), C.size_t(len(command)), 30000,
		(*C.decree_take)(C.counterTake), unsafe.Pointer(&after))
	if code != 0 {
		return 0, fmt.Errorf("cannot add %d: %s", amount, C.GoString(C.decree_error_text(code)))
	}
	return after, nil
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: counter NAME CLUSTER")
	}
	node := open(os.Args[1], os.Args[2])
	defer C.decree_node_close(node)

	for {
		var amount int64
		if _, err := fmt.Scan(&amount); err != nil {
			return
		}
		if after, err := add(node, amount); err != nil {
			log.Print(err)
		} else {
			fmt.Println(after)
		}
	}
}
