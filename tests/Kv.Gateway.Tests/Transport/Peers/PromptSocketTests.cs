using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Peers;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

public sealed class PromptSocketTests
{
    /// <summary>This relies on a setter that .NET does not guarantee. Without it members still work but are slower, which would go unnoticed.</summary>
    [Fact]
    [OnlyOn(Systems.Unix)]
    public async Task Received_data_is_handled_without_a_pool_thread()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndPoint!);
        using var accepted = await listener.AcceptAsync();
        PromptSocket.Use(accepted);

        var isOfPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var received = new SocketAsyncEventArgs();
        received.SetBuffer(new byte[1]);
        received.Completed += (_, _) => isOfPool.SetResult(Thread.CurrentThread.IsThreadPoolThread);
        Assert.True(accepted.ReceiveAsync(received));
        await client.SendAsync(new byte[1]);
        Assert.False(await isOfPool.Task.WaitAsync(PatientTestKit.Patience));
    }
}
