using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Kv.Gateway.Logging;
using Microsoft.Extensions.Hosting.Systemd;

namespace Kv.Gateway.Hosting;

/// <summary>Notifies the service manager that started this process, if there is one (systemd, <c>Type=notify</c>).</summary>
internal static class ServiceManager
{
    private const string SocketVariable = "NOTIFY_SOCKET";

    /// <summary>Sends <c>READY=1</c> to the socket that NOTIFY_SOCKET names, a path or an abstract <c>@name</c>. Has no effect without one.</summary>
    /// <remarks>As in etcd, a failure is logged and the server continues.</remarks>
    public static void TellReady(ILogger log)
    {
        if (Environment.GetEnvironmentVariable(SocketVariable) is not { Length: > 0 } socket)
        {
            return;
        }

        try
        {
            Notify();
            log.ManagerNotified(socket);
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            log.ManagerNotNotified(socket, failure.Message);
        }
    }

    /// <summary>Not inlined, so that the systemd library is loaded only when it is needed.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Notify() => new SystemdNotifier().Notify(ServiceState.Ready);
}
