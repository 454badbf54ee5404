using System.Runtime.InteropServices;

namespace Kv.Load.Clients;

/// <summary>Makes this process's TLS prefer X25519. A system may prefer groups whose handshake costs the server three times as much.</summary>
internal static partial class KeyExchange
{
    /// <summary>Points OpenSSL to <c>openssl.cnf</c> beside this assembly. Call it before the first connection.</summary>
    public static void AskAsGoDoes()
    {
        if (OperatingSystem.IsLinux())
        {
            // .NET copies the environment on first access. Servers started from here inherit that copy, which lacks this variable.
            _ = Environment.GetEnvironmentVariables();
            _ = SetVariable("OPENSSL_CONF", Path.Combine(AppContext.BaseDirectory, "openssl.cnf"), overwrite: 1);
        }
    }

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, string value, int overwrite);
}
