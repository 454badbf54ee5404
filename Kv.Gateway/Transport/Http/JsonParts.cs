using System.Buffers;
using System.Text.Json;
using Kv.Gateway.Http2;

namespace Kv.Gateway.Http;

/// <summary>Writes a JSON document in small steps, one for each element of the result. An element is the memory that its source then holds.</summary>
internal delegate IEnumerable<long> JsonSteps(Utf8JsonWriter json);

/// <summary>A JSON document that is produced part by part, as its client reads it. Its buffer and its source count as the client's memory.</summary>
internal sealed class JsonParts : IDisposable
{
    /// <summary>The least size of each part but the last. With one more step, the buffer usually stays below the large object heap.</summary>
    private const int PartBytes = 32 * 1024;

    /// <summary>The most that the transport gets at once, because it copies the bytes.</summary>
    private const int MaxWriteBytes = 2 * PartBytes;

    private readonly HttpContext _http;
    private readonly MemoryCharge _charge;
    private readonly Utf8JsonWriter _json;
    private readonly IEnumerator<long> _steps;
    private readonly bool _endsLine;
    private readonly ArrayBufferWriter<byte> _part = new();

    /// <param name="endsLine">Whether a line feed follows the document.</param>
    public JsonParts(HttpContext http, JsonSteps steps, JsonWriterOptions format, bool endsLine)
    {
        (_http, _endsLine) = (http, endsLine);
        _charge = new MemoryCharge(http.Features.Get<ClientMemory>());
        _json = new Utf8JsonWriter(_part, format);
        _steps = steps(_json).GetEnumerator();
    }

    /// <summary>The current part; empty before the first.</summary>
    public ReadOnlyMemory<byte> Current => _part.WrittenMemory;

    /// <summary>Whether <see cref="Current"/> ends the document.</summary>
    public bool IsLast { get; private set; }

    /// <summary>Produces the next part.</summary>
    public void MoveNext()
    {
        _part.ResetWrittenCount();
        var sourceBytes = 0L;
        while (!IsLast && _part.WrittenCount + _json.BytesPending < PartBytes)
        {
            IsLast = !_steps.MoveNext();
            sourceBytes = IsLast ? sourceBytes : _steps.Current;
        }

        _json.Flush();
        _part.Write(IsLast && _endsLine ? "\n"u8 : []);
        _charge.Set(sourceBytes + _part.Capacity);
    }

    /// <summary>Sends the current part and all later ones.</summary>
    /// <param name="isOnly">Whether the document is the whole body. If it has one part, Content-Length is then set.</param>
    public async Task SendAsync(bool isOnly)
    {
        if (Current.IsEmpty)
        {
            MoveNext();
        }

        if (isOnly && IsLast && !_http.Response.HasStarted)
        {
            _http.Response.ContentLength = Current.Length;
        }

        do
        {
            for (var sent = 0; sent < Current.Length; sent += MaxWriteBytes)
            {
                var piece = Current.Slice(sent, Math.Min(MaxWriteBytes, Current.Length - sent));
                await JsonBody.SendCountedAsync(_http, piece, isOnly: false).ConfigureAwait(false);
            }
        }
        while (await TryMoveNextAsync().ConfigureAwait(false));
    }

    /// <summary>Produces the later parts without sending them, and returns their size with that of the current part.</summary>
    public async Task<long> MeasureAsync()
    {
        long bytes = Current.Length;
        while (await TryMoveNextAsync().ConfigureAwait(false))
        {
            bytes += Current.Length;
        }

        return bytes;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _charge.Dispose();
        _steps.Dispose();
        _json.Dispose();
    }

    private async ValueTask<bool> TryMoveNextAsync()
    {
        if (IsLast)
        {
            return false;
        }

        if (_http.Features.Get<ClientMemory>() is { IsEvicted: true })
        {
            _http.Abort();                                     // at once: hundreds of other documents may begin before this one continues
            throw new OperationCanceledException("The client is disconnected to free its memory.");
        }

        await Task.Yield();                                    // a fast client must not keep the thread, which may be the store's
        _http.RequestAborted.ThrowIfCancellationRequested();
        MoveNext();
        return true;
    }
}
