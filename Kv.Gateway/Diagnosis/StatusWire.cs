using System.Text.Json.Serialization;
using Kv.Gateway.CommandEndpoints;

namespace Kv.Gateway.Diagnosis;

/// <summary>The JSON messages of <c>kvactors status</c>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(StatusQuery))]
[JsonSerializable(typeof(StatusReport))]
internal sealed partial class StatusWire : JsonSerializerContext
{
    public const string Path = "/v3/status";
}

/// <param name="Login">Sent with the request, because getting a token needs a leader.</param>
internal sealed record StatusQuery(CommandLogin? Login = null, bool Bundle = false);
