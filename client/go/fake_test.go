package kvd

import (
	"net"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// openFake returns a client of a node that answers the operations of each pipeline one by one.
func openFake(t *testing.T, serve func(*request) *answer) *Client {
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		if method, _ := grpc.MethodFromServerStream(s); method != "/kvd.v1.KV/Pipeline" {
			if method == "/kvd.v1.Cluster/Ping" {
				return s.SendMsg(&pb.PingResponse{FeatureLevel: lowestLevel})
			}
			return s.SendMsg(&pb.PingResponse{}) // An empty message fits every call.
		}
		for message := new(pb.PipelineRequest); s.RecvMsg(message) == nil; {
			for _, r := range message.Operations {
				a := serve(r)
				a.Tag = r.Tag
				s.SendMsg(&pb.PipelineResponse{Answers: []*answer{a}})
			}
		}
		return nil
	}))
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	c, _ := open(t, listener.Addr().String())
	return c
}

func refuse(reason Reason, message string) *answer {
	info := &errdetails.ErrorInfo{Domain: "kvd", Reason: string(reason)}
	refusal := must(status.New(codes.Aborted, message).WithDetails(info))
	return &answer{Result: &pb.PipelineResponse_Answer_Refusal{Refusal: refusal.Proto()}}
}

// answerRead finds no key, and grants a contended reservation to whoever asks.
func answerRead(r *pb.ReadRequest) *answer {
	read := &pb.ReadResponse{}
	for range r.Keys {
		read.Values = append(read.Values, &pb.GetResponse{})
	}
	if r.Reserve {
		read.Reservation, read.Contended = []byte("token"), true
	}
	return &answer{Result: &pb.PipelineResponse_Answer_Read{Read: read}}
}

func answerCommit(isWritten bool) *answer {
	return &answer{Result: &pb.PipelineResponse_Answer_Transact{
		Transact: &pb.TransactResponse{Written: isWritten}}}
}
