using System.Buffers;
using System.Text.Json;
using Grpc.Core;
using Kv.Gateway.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Kv.Gateway.Json;

/// <summary>Formats errors for the JSON API.</summary>
/// <remarks>
/// <c>error</c> is the form of etcd 3.4 and 3.5, which Patroni reads. The other keys are the form of 3.6, whose clients ignore the extra key.
/// <code>
///  unary    {"error":"TEXT","code":5,"message":"TEXT"}
///  stream   {"error":{"grpc_code":5,"http_code":404,"http_status":"Not Found","code":5,"message":"TEXT"}}
/// </code>
/// </remarks>
internal static class JsonError
{
    /// <summary>Writes an error as one object.</summary>
    public static void Write(IBufferWriter<byte> output, Status status, bool isStream)
    {
        using var json = new Utf8JsonWriter(output, JsonBody.Format);
        json.WriteStartObject();
        if (isStream)
        {
            var http = HttpStatus(status.StatusCode);
            json.WriteStartObject("error");
            json.WriteNumber("grpc_code", (int)status.StatusCode);
            json.WriteNumber("http_code", http);
            json.WriteString("http_status", ReasonPhrases.GetReasonPhrase(http));
        }
        else
        {
            json.WriteString("error", status.Detail);
        }

        json.WriteNumber("code", (int)status.StatusCode);
        json.WriteString("message", status.Detail);
        if (isStream)
        {
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    /// <summary>Returns the HTTP status for a gRPC code.</summary>
    public static int HttpStatus(StatusCode code) => code switch
    {
        StatusCode.OK => StatusCodes.Status200OK,
        StatusCode.Cancelled => StatusCodes.Status499ClientClosedRequest,
        StatusCode.InvalidArgument or StatusCode.FailedPrecondition or StatusCode.OutOfRange => StatusCodes.Status400BadRequest,
        StatusCode.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
        StatusCode.NotFound => StatusCodes.Status404NotFound,
        StatusCode.AlreadyExists or StatusCode.Aborted => StatusCodes.Status409Conflict,
        StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
        StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
        StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        StatusCode.Unimplemented => StatusCodes.Status501NotImplemented,
        StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    };
}
