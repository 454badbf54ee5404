using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Testing;

/// <summary>Converts the store's results to the protobuf messages that clients receive.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Answers
{
    /// <summary>Reads a range.</summary>
    public static Outcome<RangeResponse> Read(this IKvReader state, RangeRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        var found = state.Range(KvMapper.QueryOf(request));
        return found.Ok ? KvMapper.ToResponse(found.Value, request.KeysOnly) : found.Error;
    }

    /// <summary>The result with its response as a message, so that it can be compared.</summary>
    public static ApplyResult AsMessage(this ApplyResult applied) =>
        applied.Response is DeleteRangeResponseEncoder deleted ? applied with { Response = deleted.As(DeleteRangeResponse.Parser) } : applied;

    /// <summary>Parses the bytes that would be sent to a client.</summary>
    public static T As<T>(this KeyValueResponseEncoder answer, MessageParser<T> parser)
        where T : IMessage<T>
    {
        ArgumentNullException.ThrowIfNull(answer);
        ArgumentNullException.ThrowIfNull(parser);
        var bytes = new byte[answer.Size()];
        return answer.WriteTo(bytes) == bytes.Length
            ? parser.ParseFrom(bytes)
            : throw new InvalidOperationException($"an answer does not have its {bytes.Length} bytes");
    }
}
