using Kv.Actors.Remoting;

namespace Kv.Gateway.Peers;

/// <content>The processes that this member calls.</content>
internal sealed partial class PeerGuard
{
    /// <summary>Adds this member's credentials to a request for a stream: its key, and root's password until the cluster knows that key.</summary>
    /// <remarks>The password goes only to the initial members in the settings, because any process can make this one call another URL.</remarks>
    public StreamCall BeginCall(HttpRequestMessage request, string url, bool isTls, PeerStreamHead head)
    {
        var isKnown = Member is { } member && (member.IsPublished || View.Members.Find(member.Status.Self)?.Key == Key.Fingerprint);
        if (!isKnown && _settings.InitialMembers.Any(initial => initial.PeerUrls.Contains(url)))
        {
            request.Headers.Authorization = _logins.Own;
        }

        return new StreamCall(url, isTls, head, KeyHandshake.Begin(request, Key, url));
    }

    /// <summary>Checks the process that has accepted a stream, and proves this member's key to it. A failure closes the stream.</summary>
    /// <exception cref="UntrustedListenerException">That process is not the member that was called.</exception>
    /// <exception cref="IOException">The response is damaged, or the stream has ended.</exception>
    public async Task OpenAsync(StreamCall call, HttpResponseMessage response, Stream stream, CancellationToken cancel)
    {
        var isOpen = false;
        try
        {
            var key = ReadAnswer(call, response, []);
            if (!await AcceptsListenerAsync(call, key, cancel).ConfigureAwait(false))
            {
                throw new UntrustedListenerException($"{call.Url}: the process there {WrongListener}. {Remedy}");
            }

            if (key.Length > 0)
            {
                await call.Handshake.ProveAsync(stream, response, Key, cancel).ConfigureAwait(false);
            }

            _ = Watch(stream, () => AcceptsListener(call, key), stream.Dispose);
            isOpen = true;
        }
        finally
        {
            if (!isOpen)
            {
                await stream.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Whether the refusal of a stream comes from the member that was called. Some reasons make this member stop.</summary>
    /// <exception cref="IOException">The response is damaged.</exception>
    public Task<bool> BelievesAsync(StreamCall call, HttpResponseMessage response, byte[] body, CancellationToken cancel) =>
        AcceptsListenerAsync(call, ReadAnswer(call, response, body), cancel);

    /// <summary>Returns the key that a response proves; empty for none.</summary>
    private string ReadAnswer(StreamCall call, HttpResponseMessage response, ReadOnlySpan<byte> body)
    {
        if (KeyHandshake.HeaderOf(response, ProtectedHeader).Length > 0 && Member is not { IsPublished: true })
        {
            _views.IsSuspected = true;
        }

        return call.Handshake.VerifyAnswer(response, body);
    }

    private async Task<bool> AcceptsListenerAsync(StreamCall call, string key, CancellationToken cancel) =>
        !IsOn || await HoldsAfterSurveyAsync(() => AcceptsListener(call, key), cancel).ConfigureAwait(false);

    private bool AcceptsListener(StreamCall call, string key)
    {
        // No member must answer a question about members, or the call of an Akka node that is no member.
        var to = call.Head.Kind == PeerStreamKind.Akka ? MemberAt(call.Url) : call.Head.To;
        return to.Value == 0 || Trust.AcceptsListener(key, to, call.Url) || (call.IsTls && CertificatesIdentify);
    }
}

/// <summary>A request for a stream.</summary>
/// <param name="Url">The peer URL that is called.</param>
/// <param name="IsTls">Whether the connection has TLS, whose handshake accepts the listener's certificate.</param>
internal sealed record StreamCall(string Url, bool IsTls, PeerStreamHead Head, KeyHandshake Handshake);
