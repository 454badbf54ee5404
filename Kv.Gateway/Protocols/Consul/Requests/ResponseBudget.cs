using Kv.Gateway.Http;
using Kv.Gateway.Http2;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Counts a response towards <c>kv.limits.response-bytes</c> while it is being built. Disposing it releases the memory.</summary>
/// <param name="memory">The account of the client's connection; null if the transport has none.</param>
/// <param name="maxBytes">The size limit of this response.</param>
internal sealed class ResponseBudget(ClientMemory? memory, long maxBytes) : IDisposable
{
    private readonly MemoryCharge _held = new(memory);

    /// <summary>The reason why <see cref="TryGrowTo"/> failed; null if it has not.</summary>
    public ConsulRefusal? Refusal { get; private set; }

    /// <summary>Counts and logs the refusal of a response that has to wait until other clients have read theirs, and returns its error.</summary>
    public static ConsulRefusal ReportNoRoom(ClientMemory client)
    {
        client.ReportRefusal();
        return new ConsulRefusal(
            StatusCodes.Status429TooManyRequests, "the memory for answers that clients have not read is used up (kv.limits.response-bytes): try again later");
    }

    /// <summary>The error for a response that can never be sent.</summary>
    public static ConsulRefusal TooLarge(long limit) =>
        ConsulRefusal.TooLarge($"the response would have more than {limit} bytes (kv.limits.response-bytes): ask for less at a time");

    /// <summary>Reserves memory for a response of this size. Small responses always fit.</summary>
    public bool TryGrowTo(long bytes)
    {
        if (bytes <= Math.Max(_held.Bytes, ResponseMemory.Share))
        {
            return true;
        }

        Refusal = Check(bytes);
        if (Refusal is null)
        {
            _held.Set(bytes);
        }

        return Refusal is null;
    }

    /// <inheritdoc/>
    public void Dispose() => _held.Dispose();

    private ConsulRefusal? Check(long bytes)
    {
        if (bytes > maxBytes)
        {
            return TooLarge(maxBytes);
        }

        if (memory is null || memory.HasRoomFor(bytes - _held.Bytes))
        {
            return null;
        }

        var mayFinish = !memory.IsVeryShort && IsLimitedByItself(bytes, memory);
        return mayFinish ? null : ReportNoRoom(memory);
    }

    /// <summary>Whether a lack of room is mainly due to this response. A retry would fail too, so it goes on until it is complete or too large.</summary>
    /// <remarks>Beside a full store, the shared limit is below that of one response. The excess covers the difference.</remarks>
    private bool IsLimitedByItself(long bytes, ClientMemory client) =>
        maxBytes == long.MaxValue ? _held.Bytes > 0 : _held.Bytes > client.All.Limit / 2 && bytes - client.All.Limit <= client.All.Excess;
}
