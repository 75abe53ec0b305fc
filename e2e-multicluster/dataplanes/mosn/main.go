// Command mosn is MOSN for tests: its xDS client, its proxies, and its codecs for HTTP, Dubbo and Bolt, each unchanged from its module.
// MOSN's own command also links tracers, WebAssembly and filters that Pentad doesn't use.
package main

import (
	"flag"
	"log"
	"os"

	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	"mosn.io/api"
	"mosn.io/mosn/istio/istio1106"
	_ "mosn.io/mosn/istio/istio1106/xds"
	config "mosn.io/mosn/pkg/config/v2"
	"mosn.io/mosn/pkg/featuregate"
	_ "mosn.io/mosn/pkg/filter/network/proxy"
	_ "mosn.io/mosn/pkg/filter/network/streamproxy"
	"mosn.io/mosn/pkg/mosn"
	"mosn.io/mosn/pkg/protocol/xprotocol"
	"mosn.io/mosn/pkg/protocol/xprotocol/bolt"
	"mosn.io/mosn/pkg/protocol/xprotocol/boltv2"
	"mosn.io/mosn/pkg/protocol/xprotocol/dubbo"
	"mosn.io/mosn/pkg/stagemanager"
	_ "mosn.io/mosn/pkg/stream/http"
	_ "mosn.io/mosn/pkg/stream/http2"
	streams "mosn.io/mosn/pkg/stream/xprotocol"
)

func main() {
	flags := flag.NewFlagSet("mosn start", flag.ExitOnError)
	file := flags.String("c", "", "the configuration `file`")
	flags.Func("f", "feature gates, as in XdsMtlsEnable=true", featuregate.Set)
	if len(os.Args) < 2 || os.Args[1] != "start" || flags.Parse(os.Args[2:]) != nil {
		log.Fatal("usage: mosn start -c FILE [-f GATES]")
	}
	xprotocol.RegisterXProtocolAction(streams.NewConnPool, streams.NewStreamFactory, nil)
	for _, codec := range []api.XProtocolCodec{&bolt.XCodec{}, &boltv2.XCodec{}, &dubbo.XCodec{}} {
		if err := xprotocol.RegisterXProtocolCodec(codec); err != nil {
			log.Fatal(err)
		}
	}
	stages := stagemanager.InitStageManager(nil, *file, mosn.NewMosn())
	stages.AppendInitStage(func(c *config.MOSNConfig) { istio1106.InitXdsInfo(c, "", "", nil, nil) })
	stages.AppendInitStage(mosn.DefaultInitStage)
	stages.AppendPreStartStage(mosn.DefaultPreStartStage)
	stages.AppendStartStage(mosn.DefaultStartStage)
	stages.RunAll()
}
