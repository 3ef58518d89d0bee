package region

import "github.com/watershed-db/watershed/region/api/service"

// notReady names what the node still waits for, "" for nothing.
func (n *Node) notReady() string {
	if why := n.admission.Waiting(); why != "" {
		return why
	}
	table, _, err := n.reassigner.Table()
	if err != nil {
		return err.Error()
	}
	return service.NotReady(n.env.Router, table, n.o.Config.Node)
}

// blocked lists what is blocked although the node is ready.
func (n *Node) blocked(withData bool) []string {
	list := service.Held(n.env.Router, withData)
	if n.o.Parts.Held != nil {
		list = append(list, n.o.Parts.Held()...)
	}
	return list
}
