package kube

import (
	"context"
	"io"
	"net"
)

// grpcPort is the only port of Services that is served.
const grpcPort = ":7401"

// startServices listens at the address of each new Service.
func (k *Kubelet) startServices(o *objects, served map[string]bool) {
	for _, s := range o.services.Items {
		if s.Spec.ClusterIP == "None" || served[s.Metadata.UID] {
			continue
		}
		served[s.Metadata.UID] = true
		l, err := net.Listen("tcp", k.Address(s.Metadata.Namespace, s.Metadata.Name)+grpcPort)
		if err != nil {
			k.t.Error(err)
			continue
		}
		context.AfterFunc(k.t.Context(), func() { l.Close() })
		k.running.Go(func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				k.running.Go(func() { k.forward(conn, s) })
			}
		})
	}
}

func (k *Kubelet) forward(from net.Conn, s service) {
	defer from.Close()
	p := k.endpoint(s)
	if p == nil {
		return
	}
	to, err := net.Dial("tcp", p.address()+grpcPort)
	if err != nil {
		return
	}
	k.running.Go(func() {
		defer to.Close()
		_, _ = io.Copy(to, from) // either end may go at any time
	})
	_, _ = io.Copy(from, to)
}

// endpoint returns any of a Service's pods, or nil.
func (k *Kubelet) endpoint(s service) *process {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range k.processes {
		chosen := p.state == ready || (p.state == unready && s.Spec.PublishNotReadyAddresses)
		for name, value := range s.Spec.Selector {
			chosen = chosen && p.Metadata.Labels[name] == value
		}
		if chosen && p.Metadata.Namespace == s.Metadata.Namespace {
			return p
		}
	}
	return nil
}
