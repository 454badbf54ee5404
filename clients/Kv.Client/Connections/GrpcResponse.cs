using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Kv.Persistence.GarbageCollection;

namespace Kv.Client.Connections;

/// <summary>Reads the messages of a response and, after the last one, gRPC's status.</summary>
internal sealed class GrpcResponse : IDisposable
{
    private const int FirstBufferBytes = 16 * 1024;
    private readonly HttpResponseMessage _response;
    private readonly Stream _body;
    private byte[] _buffer = Pool.Rent<byte>(FirstBufferBytes);
    private int _read;
    private int _end;
    private BufferUse _use;

    private GrpcResponse(HttpResponseMessage response, Stream body) => (_response, _body) = (response, body);

    /// <summary>A caller may abandon a read and dispose the response. The buffer is then returned when that read has ended.</summary>
    private enum BufferUse
    {
        Idle,
        Reading,
        Disposed,
    }

    public int MaxMessageBytes { get; set; } = int.MaxValue;

    /// <summary>Takes over a response.</summary>
    /// <exception cref="RpcException">It is not a gRPC response.</exception>
    public static async ValueTask<GrpcResponse> OpenAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        if (response.StatusCode == HttpStatusCode.OK)
        {
            return new GrpcResponse(response, await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false));
        }

        response.Dispose();
        throw new RpcException(new Status(StatusCode.Unavailable, $"HTTP status {(int)response.StatusCode}: is this an etcd-compatible server?"));
    }

    /// <summary>Reads the next message; null at the end of a successful call.</summary>
    /// <exception cref="RpcException">The call ended with another status.</exception>
    public async ValueTask<T?> ReadAsync<T>(MessageParser<T> parser, CancellationToken cancellationToken)
        where T : class, IMessage<T>
    {
        var use = Interlocked.CompareExchange(ref _use, BufferUse.Reading, BufferUse.Idle);
        ObjectDisposedException.ThrowIf(use != BufferUse.Idle, this);
        try
        {
            while (true)
            {
                var left = _end - _read;
                var size = GrpcContent.PrefixBytes + (left < GrpcContent.PrefixBytes ? 0 : BinaryPrimitives.ReadInt32BigEndian(_buffer.AsSpan(_read + 1)));
                if (left >= size && left > 0)
                {
                    var message = parser.ParseFrom(_buffer.AsSpan(_read, size)[GrpcContent.PrefixBytes..]);
                    _read += size;
                    return message;
                }

                if (size > MaxMessageBytes)
                {
                    throw new RpcException(new Status(StatusCode.ResourceExhausted, "the response exceeds the client's page size"));
                }

                MakeRoom(size);
                var count = await _body.ReadAsync(_buffer.AsMemory(_end), cancellationToken).ConfigureAwait(false);
                if (count == 0)
                {
                    ThrowUnlessOk();
                    return null;
                }

                _end += count;
            }
        }
        finally
        {
            if (Interlocked.CompareExchange(ref _use, BufferUse.Idle, BufferUse.Reading) == BufferUse.Disposed)
            {
                Pool.Return(_buffer);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _response.Dispose();
        if (Interlocked.Exchange(ref _use, BufferUse.Disposed) == BufferUse.Idle)
        {
            Pool.Return(_buffer);
        }
    }

    /// <summary>Makes room in the buffer for a message of the given size, starting at <see cref="_read"/>.</summary>
    private void MakeRoom(int size)
    {
        var left = _end - _read;
        var target = size > _buffer.Length ? Pool.Rent<byte>(size) : _buffer;
        if (_read > 0 || target != _buffer)
        {
            _buffer.AsSpan(_read, left).CopyTo(target);
            (_read, _end) = (0, left);
        }

        if (target != _buffer)
        {
            var smaller = _buffer;
            _buffer = target;
            Pool.Return(smaller);
        }
    }

    private void ThrowUnlessOk()
    {
        // A call that fails at once has its status among the headers.
        var code = Find(_response.TrailingHeaders, "grpc-status") ?? Find(_response.Headers, "grpc-status");
        if (code != "0")
        {
            var text = Find(_response.TrailingHeaders, "grpc-message") ?? Find(_response.Headers, "grpc-message") ?? "";
            throw new RpcException(int.TryParse(code, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                ? new Status((StatusCode)number, Uri.UnescapeDataString(text))
                : new Status(StatusCode.Unavailable, "the response ended without a status"));
        }
    }

    private static string? Find(System.Net.Http.Headers.HttpHeaders headers, string name) =>
        headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : null;
}
