using System.Text.Json.Serialization;

namespace Kv.Gateway.Diagnosis.Findings;

[JsonConverter(typeof(JsonStringEnumConverter<Severity>))]
internal enum Severity
{
    /// <summary>May be intended.</summary>
    [JsonStringEnumMemberName("notice")]
    Notice,

    /// <summary>The cluster serves, but needs attention.</summary>
    [JsonStringEnumMemberName("warning")]
    Warning,

    /// <summary>Clients are refused, or data is damaged.</summary>
    [JsonStringEnumMemberName("failure")]
    Failure,
}
