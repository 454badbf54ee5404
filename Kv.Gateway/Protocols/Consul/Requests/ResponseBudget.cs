using Kv.Gateway.Http2;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Counts a response towards <c>kv.limits.response-bytes</c> while it is being built. Disposing it releases the memory.</summary>
/// <param name="memory">The account of the client's connection; null if the transport has none.</param>
/// <param name="maxBytes">The size limit of this response.</param>
internal sealed class ResponseBudget(ClientMemory? memory, long maxBytes) : IDisposable
{
    private long _held;

    /// <summary>The error for a response that has to wait until other clients have read theirs.</summary>
    public static ConsulRefusal NoRoom => new(
        StatusCodes.Status429TooManyRequests, "the memory for answers that clients have not read is used up (kv.limits.response-bytes): try again later");

    /// <summary>The reason why <see cref="TryGrowTo"/> failed; null if it has not.</summary>
    public ConsulRefusal? Refusal { get; private set; }

    /// <summary>The error for a response that can never be sent.</summary>
    public static ConsulRefusal TooLarge(long limit) =>
        ConsulRefusal.TooLarge($"the response would have more than {limit} bytes (kv.limits.response-bytes): ask for less at a time");

    /// <summary>Reserves memory for a response of this size. Small responses always fit.</summary>
    public bool TryGrowTo(long bytes)
    {
        if (bytes <= Math.Max(_held, ResponseMemory.Share))
        {
            return true;
        }

        Refusal = Check(bytes);
        if (Refusal is null)
        {
            memory?.Hold(bytes - _held);
            _held = bytes;
        }

        return Refusal is null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        memory?.Hold(-_held);
        _held = 0;
    }

    private ConsulRefusal? Check(long bytes)
    {
        if (bytes > maxBytes)
        {
            return TooLarge(maxBytes);
        }

        var mayFinish = memory is { IsVeryShort: false } && IsLimitedByItself(bytes, memory.SharedLimit);
        return mayFinish || memory?.HasRoomFor(bytes - _held) != false ? null : NoRoom;
    }

    /// <summary>Whether a lack of room is mainly due to this response. A retry would fail too, so it goes on until it is complete or too large.</summary>
    private bool IsLimitedByItself(long bytes, long sharedLimit) =>
        maxBytes == long.MaxValue ? _held > 0 : _held > sharedLimit / 2 && bytes <= sharedLimit;
}
