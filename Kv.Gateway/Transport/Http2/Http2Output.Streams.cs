namespace Kv.Gateway.Http2;

/// <content>The open streams and their windows.</content>
internal sealed partial class Http2Output
{
    /// <summary>
    /// Limit of stream window changes that a connection may cause with SETTINGS frames. One 15-byte frame changes the window of every stream.
    /// </summary>
    private const long MaxWindowChanges = 10_000_000;

    private readonly Dictionary<int, Http2Stream> _streams = [];
    private long _sendWindow = Http2ConnectionLimits.DefaultWindow;
    private int _streamWindow = Http2ConnectionLimits.DefaultWindow;
    private long _windowChanges;
    private int _requests;                                     // requests that were started and not yet released by their handler
    private Action? _onIdle;

    /// <summary>Requests that were started and not yet released by their handler.</summary>
    public int Requests => Volatile.Read(ref _requests);

    /// <summary>Registers a request before it is served.</summary>
    public void Open(Http2Stream stream)
    {
        Interlocked.Increment(ref _requests);
        lock (_gate)
        {
            stream.SendWindow = _streamWindow;
            _streams.Add(stream.Id, stream);
        }
    }

    /// <summary>Releases a request after all work on it has finished.</summary>
    public void ReleaseRequest() => Interlocked.Decrement(ref _requests);

    /// <summary>Whether the client has reached its limit of open requests. Requests that it has reset count until their handlers finish.</summary>
    public bool IsFull(uint maxStreams)
    {
        lock (_gate)
        {
            return _streams.Count >= maxStreams || _requests >= 2L * maxStreams;
        }
    }

    /// <summary>Sets <see cref="Http2Stream.DisposedAtEnd"/>; false if the stream has ended, or already has such an object.</summary>
    public bool TryDisposeAtEnd(Http2Stream stream, IDisposable held)
    {
        lock (_gate)
        {
            if (stream.IsOutputOver || stream.DisposedAtEnd is not null)
            {
                return false;
            }

            stream.DisposedAtEnd = held;
            return true;
        }
    }

    /// <summary>Finds an open stream; null for others.</summary>
    public Http2Stream? Find(int stream)
    {
        lock (_gate)
        {
            return _streams.GetValueOrDefault(stream);
        }
    }

    /// <summary>Whether this server reset a stream, so that frames the client sent earlier may still arrive.</summary>
    public bool WasReset(int stream)
    {
        lock (_gate)
        {
            return _frames.WasReset(stream);
        }
    }

    /// <summary>Closes a stream that the client has reset.</summary>
    /// <returns>The stream, which the caller must abort; null when it was already closed.</returns>
    public Http2Stream? Close(int id)
    {
        Http2Stream? stream;
        lock (_gate)
        {
            stream = _streams.GetValueOrDefault(id);
            if (stream is null)
            {
                return null;
            }

            stream.IsInputOver = true;
            Remove(stream);
        }

        CompleteDrained();
        return stream;
    }

    /// <summary>Closes all streams, as the connection ends.</summary>
    /// <returns>The streams that were open, which the caller must abort.</returns>
    public Http2Stream[] CloseAll()
    {
        Http2Stream[] left;
        lock (_gate)
        {
            left = [.. _streams.Values];
            foreach (var stream in left)
            {
                stream.IsInputOver = true;
                Remove(stream);
            }
        }

        CompleteDrained();
        return left;
    }

    /// <summary>Calls <paramref name="onIdle"/> as soon as no stream is open, under the lock.</summary>
    public void WhenIdle(Action onIdle)
    {
        lock (_gate)
        {
            _onIdle = onIdle;
            ReportIdle();
        }
    }

    /// <summary>Enlarges the send window of a stream or, for id 0, of the connection. Returns false if the window would overflow.</summary>
    public bool TryEnlargeWindow(int id, int bytes)
    {
        lock (_gate)
        {
            if (id == 0)
            {
                _sendWindow += bytes;
                return _sendWindow <= int.MaxValue;
            }

            if (!_streams.TryGetValue(id, out var stream))
            {
                return true;                                   // its response is complete
            }

            if ((long)stream.SendWindow + bytes > int.MaxValue)
            {
                return false;
            }

            stream.SendWindow += bytes;
            if (stream.Waiting is { Length: > 0 })
            {
                Queue(stream);
            }

            return true;
        }
    }

    /// <summary>Adopts the client's settings and acknowledges them (RFC 9113, section 6.5.3).</summary>
    /// <returns>False when a window would overflow.</returns>
    /// <exception cref="Http2ConnectionException">The client has changed the windows too often.</exception>
    public bool TryAdopt(in ClientSettings settings)
    {
        lock (_gate)
        {
            if (settings.InitialWindowSize is { } window && !TryChangeStreamWindows(window))
            {
                return false;
            }

            _frames.Adopt(settings.HeaderTableSize, settings.MaxHeaderListSize);
            _frames.Write(FrameType.Settings, FrameFlags.Ack, 0, []);
            return true;
        }
    }

    private bool TryChangeStreamWindows(int bytes)
    {
        if ((_windowChanges += _streams.Count) > MaxWindowChanges)
        {
            throw new Http2ConnectionException(Http2Error.EnhanceYourCalm, "too many settings");
        }

        var change = (long)bytes - _streamWindow;
        _streamWindow = bytes;
        foreach (var stream in _streams.Values)
        {
            var window = stream.SendWindow + change;
            if (window is > int.MaxValue or < int.MinValue)
            {
                return false;
            }

            stream.SendWindow = (int)window;
            if (stream.Waiting is { Length: > 0 })
            {
                Queue(stream);
            }
        }

        return true;
    }

    /// <summary>Removes a stream and discards its queued data.</summary>
    private void Remove(Http2Stream stream)
    {
        stream.IsOutputOver = true;
        EndTurn(stream);
        stream.Waiting?.Clear();
        Count(stream);
        if (stream.Drained is { } drained)
        {
            _drained.Add(drained);
        }

        _streams.Remove(stream.Id);
        stream.DisposedAtEnd?.Dispose();
        stream.DisposedAtEnd = null;
        ReportIdle();
    }

    private void ReportIdle()
    {
        if (_streams.Count == 0)
        {
            _onIdle?.Invoke();
        }
    }
}
