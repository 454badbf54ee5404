using System.Text.Json;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Lists the fields that a filter may name on each route.</summary>
/// <remarks>
/// A list of fields has the form of an item, with the zero value of each field: an array has one element, and a map has the key <c>*</c>. It includes
/// the fields that a response leaves out while they are empty, such as those of the service mesh.
/// </remarks>
internal static class FilterFields
{
    private const string Texts = """{"*": ""}""", Locality = """{"Region": "", "Zone": ""}""", Weights = """{"Passing": 0, "Warning": 0}""";
    private const string Addresses = """{"*": {"Address": "", "Port": 0}}""", Ports = """[{"Name": "", "Port": 0, "Default": false}]""";

    private const string Proxy = """
        {"DestinationServiceName": "", "DestinationServiceID": "", "LocalServiceAddress": "", "LocalServicePort": 0, "Mode": "", "MeshGateway": {"Mode": ""},
         "Upstreams": [{"DestinationType": "", "DestinationName": "", "Datacenter": "", "LocalBindAddress": "", "LocalBindPort": 0}]}
        """;

    private const string Member = $$"""
        {"Name": "", "Addr": "", "Port": 0, "Tags": {{Texts}}, "Status": 0,
         "ProtocolMin": 0, "ProtocolMax": 0, "ProtocolCur": 0, "DelegateMin": 0, "DelegateMax": 0, "DelegateCur": 0}
        """;

    private const string OfNode = $$"""
        "ID": "", "Node": "", "Address": "", "Datacenter": "", "PeerName": "", "TaggedAddresses": {{Texts}}
        """;

    private const string Node = $$"""{ {{OfNode}}, "Meta": {{Texts}}, "Locality": {{Locality}} }""";

    private const string Service = $$"""
        {"Kind": "", "ID": "", "Service": "", "Tags": [""], "Address": "", "TaggedAddresses": {{Addresses}}, "Meta": {{Texts}}, "Port": 0,
         "Weights": {{Weights}}, "EnableTagOverride": false, "SocketPath": "", "Ports": {{Ports}}, "Locality": {{Locality}},
         "Proxy": {{Proxy}}, "Connect": {"Native": false}, "PeerName": ""}
        """;

    private const string ServiceWithNode = $$"""
        { {{OfNode}}, "NodeMeta": {{Texts}}, "ServiceKind": "", "ServiceID": "", "ServiceName": "", "ServiceTags": [""], "ServiceAddress": "",
         "ServiceTaggedAddresses": {{Addresses}}, "ServiceMeta": {{Texts}}, "ServicePort": 0, "ServiceWeights": {{Weights}},
         "ServiceEnableTagOverride": false, "ServiceSocketPath": "", "ServicePorts": {{Ports}}, "ServiceLocality": {{Locality}},
         "ServiceProxy": {{Proxy}}, "ServiceConnect": {"Native": false} }
        """;

    private const string Check = """
        {"Node": "", "CheckID": "", "Name": "", "Status": "", "Notes": "", "Output": "", "ServiceID": "", "ServiceName": "", "ServiceTags": [""],
         "Type": "", "PeerName": "",
         "Definition": {"HTTP": "", "Header": {"*": [""]}, "Method": "", "Body": "", "TLSServerName": "", "TLSSkipVerify": false, "TCP": "",
                        "TCPUseTLS": false, "UDP": "", "GRPC": "", "GRPCUseTLS": false, "OSService": "", "Interval": "", "Timeout": "",
                        "DeregisterCriticalServiceAfter": ""}}
        """;

    private const string Health = $$"""{"Node": {{Node}}, "Service": {{Service}}, "Checks": [{{Check}}]}""";

    private static readonly Dictionary<string, JsonElement> _routes = new (string Fields, string[] Routes)[]
    {
        (Member, ["/v1/agent/members"]),
        (Node, ["/v1/catalog/nodes"]),
        (Service, ["/v1/agent/services", "/v1/catalog/node/", "/v1/catalog/node-services/"]),
        (ServiceWithNode, ["/v1/catalog/services", "/v1/catalog/service/", "/v1/catalog/connect/"]),
        (Check, ["/v1/agent/checks", "/v1/health/checks/", "/v1/health/node/", "/v1/health/state/"]),
        (Health, ["/v1/health/service/", "/v1/health/connect/"]),
    }.SelectMany(static item => item.Routes, static (item, route) => (route, JsonElement.Parse(item.Fields))).ToDictionary(StringComparer.Ordinal);

    /// <summary>Returns the fields of a route for which <see cref="QueryParameters"/> admits a filter.</summary>
    public static JsonElement Of(string route) => _routes[route];
}
