using System.Text.Json.Serialization;

namespace Kv.Gateway.CommandEndpoints;

/// <summary>The JSON messages that the endpoints of all client commands share.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(CommandLogin))]
[JsonSerializable(typeof(CommandToken))]
[JsonSerializable(typeof(CommandFailure))]
internal sealed partial class CommandWire : JsonSerializerContext
{
    /// <summary>The path of etcd's <c>/v3/auth/authenticate</c> that works even if <c>--enable-grpc-gateway</c> is off. Every member serves it.</summary>
    public const string Login = "/v3/undo/login";
}

/// <summary>An error, with its gRPC code.</summary>
internal sealed record CommandFailure(int Code, string Message);

/// <summary>The body of a login.</summary>
internal sealed record CommandLogin(string Name, string Password);

/// <summary>The response to a login.</summary>
internal sealed record CommandToken(string Token);
