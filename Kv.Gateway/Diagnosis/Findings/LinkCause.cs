using System.Text.Json.Serialization;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>The classes of errors between two members, from the least to the most specific. The names are part of <c>kvactors status -w json</c>.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<LinkCause>))]
internal enum LinkCause
{
    [JsonStringEnumMemberName("unknown")]
    Unknown,

    [JsonStringEnumMemberName("timeout")]
    Timeout,

    [JsonStringEnumMemberName("refused")]
    Refused,

    [JsonStringEnumMemberName("dns")]
    Dns,

    /// <summary>The member accepts connections, but sends nothing.</summary>
    [JsonStringEnumMemberName("silent")]
    Silent,

    [JsonStringEnumMemberName("closed")]
    Closed,

    [JsonStringEnumMemberName("slow")]
    Slow,

    [JsonStringEnumMemberName("large-packets")]
    LargePackets,

    [JsonStringEnumMemberName("other-server")]
    OtherServer,

    /// <summary>One of the two has not proved its key to the other.</summary>
    [JsonStringEnumMemberName("credential")]
    Credential,

    [JsonStringEnumMemberName("other-cluster")]
    OtherCluster,

    [JsonStringEnumMemberName("own-certificate")]
    OwnCertificate,

    [JsonStringEnumMemberName("tls")]
    Tls,

    /// <summary>The URL has http and the listener https, or the other way round.</summary>
    [JsonStringEnumMemberName("scheme")]
    Scheme,

    [JsonStringEnumMemberName("proxy")]
    Proxy,
}
